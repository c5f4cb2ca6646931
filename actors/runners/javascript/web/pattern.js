// URLPattern, from the package urlpattern-polyfill.
(host) => host.library("urlpattern-polyfill")
