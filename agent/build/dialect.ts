import { CLASSIC_LANGUAGE, type LanguageRules } from '../dockerfile/language-rules.ts'

/**
 * Where Docker's classic builder (`POST /build`) reads a Dockerfile differently from BuildKit. BuildKit's rules are the
 * model, so each field names a deviation, and nothing else in the builder asks which API a build came by.
 */
export interface Dialect extends LanguageRules {
  /**
   * Copies from the context and new directories belong to root. `--chown` needs names that exist, defaults to the group
   * named like the user, and does not apply to an archive.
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
