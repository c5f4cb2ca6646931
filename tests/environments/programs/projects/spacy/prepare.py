"""Write a tiny corpus for a text classifier."""

import spacy
from spacy.tokens import DocBin

nlp, corpus = spacy.blank("en"), DocBin()
for number in range(40):
    doc = nlp(f"Job {number} has {'failed' if number % 2 else 'succeeded'}.")
    doc.cats = {"bad": number % 2, "good": 1 - number % 2}
    corpus.add(doc)
corpus.to_disk("train.spacy")
