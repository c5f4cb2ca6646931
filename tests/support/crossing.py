"""Choose a few cases for a test, such as those that cover the pairs of a rule's dimensions."""

from collections import defaultdict
from itertools import combinations

from tests.support.seeds import chosen_seeds


def values_of(case):
    return set(enumerate(case))


def pairs_of(case):
    return set(combinations(enumerate(case), 2))


def covering(cases, goals_of=pairs_of):
    """Return a few of the cases, which together reach every goal that any of them reaches."""
    goals, reaching = {case: goals_of(case) for case in cases}, defaultdict(list)
    for case, its_goals in goals.items():
        for goal in its_goals:
            reaching[goal].append(case)
    missing, chosen = set(reaching), []
    for goal in sorted(reaching, key=lambda goal: (len(reaching[goal]), repr(goal))):
        if goal in missing:
            chosen.append(max(reaching[goal], key=lambda case: len(goals[case] & missing)))
            missing -= goals[chosen[-1]]
    return chosen


def crossed(cases):
    """Return costly cases with every value for CI, and with every pair for the stage `seeds`."""
    return covering(cases, pairs_of if chosen_seeds() else values_of)
