"""Apps whose functions call each other, on a small voter and a PC with a GPU."""
