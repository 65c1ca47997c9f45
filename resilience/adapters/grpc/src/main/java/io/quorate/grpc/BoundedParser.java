package io.quorate.grpc;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.UnsafeByteOperations;
import com.google.protobuf.WireFormat;
import io.quorate.inference.InferenceCall;
import java.io.IOException;

/**
 * Parses a message after reserving the memory of its objects. Two bytes on the wire can become an
 * object, so the limit for a message's size does not protect the heap.
 */
final class BoundedParser {
  /** The memory of a nested message, a text or a byte string, without its content. */
  private static final int OBJECT_BYTES = 64;

  private final int maxBytes;

  BoundedParser(int maxBytes) {
    this.maxBytes = maxBytes;
  }

  /** Merges {@code bytes} into {@code builder}. Byte strings share the array. */
  <B extends Message.Builder> B parse(InferenceCall call, byte[] bytes, B builder) {
    Descriptor type = builder.getDescriptorForType();
    try {
      long objectBytes = messageBytes(CodedInputStream.newInstance(bytes), type);
      if (objectBytes > maxBytes) {
        throw InferenceCall.refusal(
            413, "the message must take at most " + maxBytes + " bytes, needs " + objectBytes);
      }
      call.reserve(objectBytes);
      CodedInputStream in = UnsafeByteOperations.unsafeWrap(bytes).newCodedInput();
      in.enableAliasing(true);
      builder.mergeFrom(in);
      return builder;
    } catch (IOException e) {
      throw new IllegalArgumentException(
          "the message is not a valid " + type.getName() + ": " + e.getMessage(), e);
    }
  }

  /** The protocol has no recursive message, which bounds the depth. */
  private static long messageBytes(CodedInputStream in, Descriptor type) throws IOException {
    long bytes = 0;
    for (int tag = in.readTag(); tag != 0; tag = in.readTag()) {
      FieldDescriptor field = type.findFieldByNumber(WireFormat.getTagFieldNumber(tag));
      int wireType = WireFormat.getTagWireType(tag);
      if (wireType == WireFormat.WIRETYPE_START_GROUP
          || wireType == WireFormat.WIRETYPE_END_GROUP) {
        throw new InvalidProtocolBufferException("the protocol has no groups");
      }
      if (field != null && wireType == WireFormat.WIRETYPE_LENGTH_DELIMITED) {
        int outer = in.pushLimit(in.readRawVarint32());
        bytes += OBJECT_BYTES + contentBytes(in, field);
        in.skipRawBytes(in.getBytesUntilLimit());
        in.popLimit(outer);
      } else {
        // An unknown field is kept in several objects.
        boolean isKnown = field != null && field.getLiteType().getWireType() == wireType;
        bytes += isKnown ? Long.BYTES : 8 * OBJECT_BYTES;
        in.skipField(tag);
      }
    }
    return bytes;
  }

  private static long contentBytes(CodedInputStream in, FieldDescriptor field) throws IOException {
    return switch (field.getJavaType()) {
      case MESSAGE -> messageBytes(in, field.getMessageType());
      case BYTE_STRING -> 0;
      case INT -> Integer.BYTES * countVarints(in);
      case LONG -> Long.BYTES * countVarints(in);
      default -> in.getBytesUntilLimit();
    };
  }

  private static long countVarints(CodedInputStream in) throws IOException {
    long count = 0;
    for (; !in.isAtEnd(); count++) {
      in.readRawVarint64();
    }
    return count;
  }
}
