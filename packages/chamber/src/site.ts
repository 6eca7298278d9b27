/**
 * The URL of the folder into which `scripts/build-chamber.js` builds the page. Empty in a CommonJS bundle. It avoids
 * `new URL`, which webpack would treat as an import of that folder.
 */
export const SITE: string = import.meta.url ? `${import.meta.url.slice(0, import.meta.url.lastIndexOf('/'))}/site/` : ''
