"""The model checker for pools: leases, takeovers and adoption."""
