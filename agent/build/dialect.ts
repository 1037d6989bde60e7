import { CLASSIC_LANGUAGE, type LanguageRules } from '../dockerfile/language-rules.ts'

/**
 * How Docker's classic builder (`POST /build`) interprets a Dockerfile differently from BuildKit. Each field turns on
 * one deviation from BuildKit's behaviour. Nothing else in the builder checks which API started a build.
 */
export interface Dialect extends LanguageRules {
  /**
   * Files copied from the context, and new directories, belong to root. `--chown` fails for unknown user or group
   * names, defaults to the group named like the user, and does not apply to an archive that ADD unpacks.
   */
  readonly copiesAsRoot: boolean
  /**
   * COPY refuses a path outside the context, a source that matches nothing, and several sources for a destination that
   * does not end in "/". Wildcards do not follow symlinks.
   */
  readonly checksCopySources: boolean
  /** COPY works as unpacking a tar: directories and files replace each other, and `user.*` attributes are lost. */
  readonly copiesByArchive: boolean
  /** ADD downloads at every build, and takes the server's name for the file where the URL has none. */
  readonly downloadsAnew: boolean
  /** `COPY --link` behaves like a plain COPY. */
  readonly ignoresLink: boolean
  /** A directory that WORKDIR creates is owned by root, not by the current USER. */
  readonly workdirAsRoot: boolean
  /** RUN is an ordinary container with the image's volumes and labels, so what it writes to a VOLUME is lost. */
  readonly runsInContainer: boolean
}

export const CLASSIC: Dialect = {
  ...CLASSIC_LANGUAGE,
  copiesAsRoot: true,
  checksCopySources: true,
  copiesByArchive: true,
  downloadsAnew: true,
  ignoresLink: true,
  workdirAsRoot: true,
  runsInContainer: true,
}

export const BUILDKIT = Object.fromEntries(Object.keys(CLASSIC).map(name => [name, false])) as unknown as Dialect
