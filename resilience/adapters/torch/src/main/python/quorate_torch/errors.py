"""The failure of an export."""


class ExportError(Exception):
    """The network cannot be exported, or a declaration about it is false."""
