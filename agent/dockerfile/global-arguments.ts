import { STEPS } from './budget.ts'
import { BuildArguments } from './build-arguments.ts'
import type { ArgNode } from './dockerfile-stages.ts'
import { watched } from './expand-word.ts'
import { BUILDKIT_LANGUAGE } from './language-rules.ts'
import type { DockerfileNode } from './parse-dockerfile.ts'
import type { BuildTarget } from './platform-arguments.ts'

/** The build settings for which a Dockerfile is linted or outlined. */
export interface DescribedBuild extends BuildTarget {
  readonly buildArgs: Readonly<Record<string, string | undefined>>
}

/** An ARG before the first FROM. */
export interface GlobalArgument {
  readonly value: string | undefined
  /** Arguments that its default uses. */
  readonly uses: ReadonlySet<string>
  readonly declared: ArgNode
}

/** The arguments in effect before the first stage, and the ARG instructions that declare them. */
export interface GlobalArguments {
  readonly args: BuildArguments
  readonly declared: ReadonlyMap<string, GlobalArgument>
}

/** @param onNode is called before each instruction is evaluated @throws `bad-substitution`, `dockerfile-too-large` */
export function globalArguments(
  globals: readonly ArgNode[],
  build: DescribedBuild,
  escape: string,
  onNode?: (node: DockerfileNode) => void,
): GlobalArguments {
  const given = Object.entries(build.buildArgs).filter((entry): entry is [string, string] => entry[1] !== undefined)
  const args = new BuildArguments(new Map(given), build.buildPlatform.replace(/^linux\//, ''), BUILDKIT_LANGUAGE)
  args.setTarget(build.targetPlatform, build.stage)
  const declared = new Map<string, GlobalArgument>()
  for (const node of globals)
    for (const [name, fallback] of node.instruction.args) {
      onNode?.(node.node)
      const uses = new Set<string>()
      const variables = watched(args.globals(), (used, value) => value !== undefined && uses.add(used))
      args.declareGlobals([[name, fallback]], escape, variables)
      // An argument that refers to its own earlier value inherits that value's dependencies.
      const earlier = uses.has(name) ? [...(declared.get(name)?.uses ?? [])] : []
      // Charge the Dockerfile's work limit. STEPS holds cost units, not build steps.
      args.budget.work(earlier.length * STEPS.entry)
      const value = (build.buildArgs[name] ?? fallback) === undefined ? undefined : args.globals().get(name)
      declared.set(name, { value, uses: new Set([...uses, ...earlier]), declared: node })
    }
  return { args, declared }
}
