create table if not exists orders (customer varchar(100), id varchar(100), primary key (customer, id));
create table if not exists entries (order_id varchar(100) not null, account varchar(110) not null, cents bigint not null);
