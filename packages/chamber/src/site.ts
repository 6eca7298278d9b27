/** The folder of the page's files, once `scripts/build-chamber.js` has run. Empty in a bundle that is CommonJS. */
export const SITE: string = import.meta.url ? new URL('./site/', import.meta.url).href : ''
