/** Where Docker's classic builder gives instructions another meaning than BuildKit. Each field names a deviation. */
export interface LanguageRules {
  /** An ENV, even the base image's, overrides a later ARG of the same name. */
  readonly envBeatsArg: boolean
  /** ARG expands all defaults of its line before it sets any, and one without a default erases the earlier value. */
  readonly resetsArg: boolean
  /**
   * Proxy arguments act as variables without an ARG. They are set only in the letter case given, are also expanded in
   * instructions, and are overridden by ENV.
   */
  readonly proxiesAreArguments: boolean
  /**
   * A RUN's history entry lists, sorted, only the build arguments that have a value and that no ENV overrides. BuildKit
   * lists all declared ones, in declaration order.
   */
  readonly sortsRunArguments: boolean
  /**
   * The configuration behaves like a committed container's: HEALTHCHECK inherits omitted options, WORKDIR is
   * normalized, an empty command stays empty, and CMD leaves ArgsEscaped alone.
   */
  readonly commitsConfig: boolean
}

export const CLASSIC_LANGUAGE: LanguageRules = {
  envBeatsArg: true,
  resetsArg: true,
  proxiesAreArguments: true,
  sortsRunArguments: true,
  commitsConfig: true,
}

export const BUILDKIT_LANGUAGE: LanguageRules = {
  envBeatsArg: false,
  resetsArg: false,
  proxiesAreArguments: false,
  sortsRunArguments: false,
  commitsConfig: false,
}
