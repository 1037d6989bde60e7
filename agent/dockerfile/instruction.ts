import type { HealthConfig } from '../../src/api/engine/engine-json.ts'
import type { Heredoc } from './heredoc.ts'
import type { KeyValue } from './split-instruction.ts'

/** A command line in exec form (words) or shell form (one string). */
export interface CommandLine {
  readonly shell: boolean
  readonly words: readonly string[]
}

export type ArgDeclaration = readonly [name: string, value: string | undefined]

/** A parsed instruction, with variables not yet expanded. `original` is its text, `line` its first line. */
export type Instruction = { readonly original: string; readonly line: number } & (
  | {
      readonly kind: 'from'
      readonly image: string
      readonly name: string | undefined
      readonly platform: string | undefined
    }
  | {
      readonly kind: 'run'
      readonly command: CommandLine
      readonly heredocs: readonly Heredoc[]
      readonly mounts: readonly string[]
      readonly devices: readonly string[]
      readonly network: string | undefined
      /** "insecure" runs privileged, which needs the entitlement security.insecure. */
      readonly security: 'sandbox' | 'insecure'
    }
  | { readonly kind: 'cmd' | 'entrypoint'; readonly command: CommandLine }
  | { readonly kind: 'shell'; readonly words: readonly string[] }
  | { readonly kind: 'env' | 'label'; readonly pairs: readonly KeyValue[] }
  | { readonly kind: 'arg'; readonly args: readonly ArgDeclaration[] }
  | { readonly kind: 'expose' | 'volume'; readonly words: readonly string[] }
  | { readonly kind: 'user' | 'stopsignal' | 'maintainer'; readonly value: string }
  | { readonly kind: 'workdir'; readonly value: string }
  | { readonly kind: 'onbuild'; readonly trigger: string }
  | { readonly kind: 'healthcheck'; readonly health: HealthConfig }
  | CopyInstruction
)

export interface CopyInstruction {
  readonly kind: 'copy' | 'add'
  readonly sources: readonly string[]
  readonly destination: string
  readonly heredocs: readonly Heredoc[]
  readonly from: string | undefined
  readonly chown: string | undefined
  readonly chmod: string | undefined
  readonly checksum: string | undefined
  readonly exclude: readonly string[]
  /** COPY --parents: sources keep their parent directories, counted from a "/./" in their path. */
  readonly parents: boolean
  /** --link: the copied files do not depend on what is below them. */
  readonly link: boolean
  /** ADD --keep-git-dir. Undefined: as the repository's address says, else not. */
  readonly keepGitDir: boolean | undefined
  /** ADD --unpack. Undefined: unpacks archives of the context, but not downloads. */
  readonly unpack: boolean | undefined
}
