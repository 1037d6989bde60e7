import { CLASSIC_LANGUAGE, type LanguageRules } from '../dockerfile/language-rules.ts'

/**
 * Where Docker's classic builder (`POST /build`) reads a Dockerfile differently from BuildKit. BuildKit's rules are the
 * model, so each field names a deviation, and nothing else in the builder asks which API a build came by.
 */
export interface Dialect extends LanguageRules {
  /** Copies belong to root, also those of `COPY --from`, and a user without a group has the group of the same name. */
  readonly copiesAsRoot: boolean
  /** COPY refuses a path above the context, a wildcard without a match, and several sources for a name without "/". */
  readonly checksCopySources: boolean
  /** `COPY --link` copies onto the files below, as any other COPY. */
  readonly ignoresLink: boolean
  /** WORKDIR creates a directory of root, not of the current USER. */
  readonly workdirAsRoot: boolean
  /** RUN is an ordinary container with the image's volumes and labels, so what it writes to a VOLUME is lost. */
  readonly runsInContainer: boolean
}

export const CLASSIC: Dialect = {
  ...CLASSIC_LANGUAGE,
  copiesAsRoot: true,
  checksCopySources: true,
  ignoresLink: true,
  workdirAsRoot: true,
  runsInContainer: true,
}

export const BUILDKIT = Object.fromEntries(Object.keys(CLASSIC).map(name => [name, false])) as unknown as Dialect
