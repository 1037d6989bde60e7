/** Nanoseconds. */
export type Duration = number
/** Bytes. */
export type Size = number
export type Texts = readonly string[]
export type TextMap = Readonly<Record<string, string>>
/** Values by name. */
export type Named<T> = Readonly<Record<string, T>>

/** A service's reference to a secret or config. */
export interface FileReferenceModel {
  /** Key in the model's `secrets` or `configs`. */
  readonly source?: string
  readonly target?: string
  readonly uid?: string
  readonly gid?: string
  readonly mode?: number
}

/** A command that runs in a running container. */
export interface HookModel {
  readonly command?: Texts
  readonly user?: string
  readonly privileged?: boolean
  readonly working_dir?: string
  readonly environment?: Named<string | null>
}

/** A container of `pre_start`. */
export interface InitContainerModel extends HookModel {
  readonly image?: string
  readonly per_replica?: boolean
}

export interface UlimitModel {
  readonly soft: number
  readonly hard: number
}
