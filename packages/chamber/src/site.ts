/**
 * The URL of the folder into which `scripts/build-chamber.js` builds the page. Empty in a CommonJS bundle. The URL is
 * built as a string, because webpack would treat `new URL(…)` as an import of that folder.
 */
export const SITE: string = import.meta.url ? `${import.meta.url.slice(0, import.meta.url.lastIndexOf('/'))}/site/` : ''
