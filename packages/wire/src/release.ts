/** The version of all packages. `scripts/set-version.ts` writes it, since a bundle cannot read its package.json. */
export const RELEASE: string = '0.16.0'
