// DOMParser and XMLSerializer, from the package @xmldom/xmldom.
(host) => {
  "use strict";
  const xmldom = host.library("xmldom");

  // Unlike the package's parser, the standard's neither logs nor throws for a malformed document.
  class DOMParser {
    parseFromString(text, type) {
      if (type === "text/html")
        throw new TypeError("this DOMParser reads only XML; for HTML, use a package such as cheerio");
      const parser = new xmldom.DOMParser({
        normalizeLineEndings: (source) => source.replace(/\r\n?/g, "\n"), // as in XML 1.0
        onError: (level, message) => {
          if (!message.includes("replacement character")) throw new SyntaxError(message);
        },
      });
      try {
        return parser.parseFromString(String(text).replace(/^\ufeff/, ""), type);
      } catch (error) {
        if (!(error instanceof xmldom.ParseError)) throw error;
        const failed = new xmldom.DOMImplementation().createDocument(null, "parsererror");
        failed.documentElement.textContent = error.cause?.message ?? error.message;
        return failed;
      }
    }
  }

  return { DOMParser, Node: xmldom.Node, XMLSerializer: xmldom.XMLSerializer };
}
