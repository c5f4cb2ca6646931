"""Write a notebook with a parameter."""

import nbformat
from nbformat.v4 import new_code_cell, new_notebook

cells = [
    new_code_cell("count = 1", metadata={"tags": ["parameters"]}),
    new_code_cell("!echo started >> starts.txt; echo start number $(wc -l < starts.txt)"),
    new_code_cell("!./halfway"),
    new_code_cell("!seq {count} | tee numbers.txt"),
]
kernel = {"name": "python3", "display_name": "Python", "language": "python"}
nbformat.write(new_notebook(cells=cells, metadata={"kernelspec": kernel}), "input.ipynb")
