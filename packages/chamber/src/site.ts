/**
 * The folder of the page's files, once `scripts/build-chamber.js` has run. Empty in a bundle that is CommonJS.
 * It is not made with `new URL`, which webpack would take for an import of that folder.
 */
export const SITE: string = import.meta.url ? `${import.meta.url.slice(0, import.meta.url.lastIndexOf('/'))}/site/` : ''
