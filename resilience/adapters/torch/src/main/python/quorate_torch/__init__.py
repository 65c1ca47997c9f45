"""Exports PyTorch networks, so that Quorate can train and serve them without Python.

Export on a machine with the same kind of GPU or processor as the machines that run the result.
The export needs a C++ compiler, and takes one to three minutes.
"""

from .errors import ExportError
from .serving import Length, Serving, export_serving
from .training import export_training

__all__ = ["ExportError", "Length", "Serving", "export_serving", "export_training"]
