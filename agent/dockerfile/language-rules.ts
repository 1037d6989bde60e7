/** Where Docker's classic builder gives instructions another meaning than BuildKit. Each field names a deviation. */
export interface LanguageRules {
  /** An ENV, also of the base image, wins over an ARG of the same name that comes after it. */
  readonly envBeatsArg: boolean
  /** ARG expands all defaults of its line before it sets any, and one without a default erases the earlier value. */
  readonly resetsArg: boolean
  /** Proxy arguments are variables that need no ARG: only as they are spelled, also for instructions, below an ENV. */
  readonly proxiesAreArguments: boolean
  /** The history of RUN has the arguments that it sees, sorted, instead of all declared ones in their order. */
  readonly sortsRunArguments: boolean
  /**
   * The configuration is that of a committed container: HEALTHCHECK keeps the options that it omits, WORKDIR is
   * cleaned, a command without words stays so, and CMD leaves ArgsEscaped alone.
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
