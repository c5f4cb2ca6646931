"""The runner of WebAssembly jobs. Their own program is `actors/runners/wasm`."""
