nmae: nightly
type: comand
cdm: pg_dump
agrs: [-h, localhost]
timeout: 30
timeot_secs: 30
retry: {max_atempts: 3, backoff: exponental}
environmnt: {A: b}
