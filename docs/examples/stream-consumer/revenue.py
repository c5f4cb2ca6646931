"""Add up a batch of sales by shop. A record that makes this script fail becomes a dead letter."""

import json
import sys
from collections import Counter

revenue = Counter()
for line in sys.stdin:
    sale = json.loads(line)["data"]
    revenue[sale["shop"]] += sale["amount"]
for shop, amount in revenue.most_common():
    print(f"{shop}: {amount}")
