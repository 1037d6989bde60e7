import { BUILD_ID } from './build-id.ts'

/** The product's version. A test compares it with package.json. */
export const VERSION = '0.6.0'
/** With the build as semver's metadata, as `node ls` shows it: "0.6.0+1a2b3c4d". */
export const FULL_VERSION = `${VERSION}+${BUILD_ID}`
/** The output of `--version`. */
export const VERSION_LINE = `Shoal version ${VERSION}, build ${BUILD_ID}`
