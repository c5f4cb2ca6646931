"""The program that runs WebAssembly jobs with Wasmtime, as the children of a fork server.

Each attempt has its own process, so a timeout or a cancellation also ends a guest that sleeps or
waits for input. The job supervisor's side is `actors/runners/job_supervisor/wasm`.
"""
