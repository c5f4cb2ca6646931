"""The installer, which every release archive contains.

It runs before JobD is installed, so it uses only the standard library of Python 3.8. Its modules
import each other by relative names, because the package has another name in the archive.
"""
