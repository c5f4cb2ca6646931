// The Streams standard, from the package web-streams-polyfill.
(host) => host.library("web-streams-polyfill")
