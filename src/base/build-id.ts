/** Tells builds of one version apart. `npm run build` replaces the compiled value (deploy/package/stamp.mjs). */
export const BUILD_ID: string = 'unknown'
