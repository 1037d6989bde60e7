import { expandDocument, expandWord } from '../../dockerfile/expand-word.ts'
import type { CopyInstruction } from '../../dockerfile/instruction.ts'
import { visibleVariables } from '../../dockerfile/metadata.ts'
import { openDirectories } from '../build-session.ts'
import type { Operation, Scope } from '../interpreter/operation.ts'
import { copyStep, isIndependent, planCopy } from './copy-step.ts'

/** COPY and ADD. */
export function copyOperation(written: CopyInstruction, scope: Scope): Operation {
  const { stage, dialect } = scope
  const instruction = expanded(written, scope)
  const { from } = instruction
  const paths = instruction.sources.filter(source => instruction.kind === 'copy' || !/^https?:\/\//.test(source))
  return {
    history: `${historyOf(instruction)} # buildkit`,
    inputs: paths.length === 0 ? [] : [{ from, paths }],
    prepare: async (session, sources) => {
      const source = paths.length === 0 ? undefined : await sources(from)
      const opened = source?.key === undefined ? undefined : await openDirectories(session, source.directories)
      try {
        const mounted = opened === undefined || source === undefined ? undefined : { ...source, root: opened.root }
        const plan = await planCopy(instruction, stage, opened?.root ?? source?.directories[0] ?? '', session, {
          isBuildkit: !dialect.checksCopySources,
          index: source?.index,
          checksumOf: mounted === undefined ? undefined : session.layerChecksums.of(mounted.root, mounted.directories),
        })
        const isLinked = instruction.link && !dialect.ignoresLink && isIndependent(plan)
        const { kind, exclude, parents, unpack, checksum } = instruction
        const text = plan.createdBy.slice(plan.createdBy.indexOf('#(nop)'))
        return {
          facts: [kind, text, plan.destination, exclude, unpack, checksum, parents ? instruction.sources : []],
          isLinked,
          createdBy: plan.createdBy,
          isToldByHistory: !parents && unpack === undefined,
          // The layer of COPY --link may come onto any other, also one that has the same files.
          run: ({ layers }) => copyStep(plan, layers, session, isLinked ? undefined : mounted),
          [Symbol.asyncDispose]: async () => opened?.[Symbol.asyncDispose](),
        }
      } catch (error) {
        await opened?.[Symbol.asyncDispose]()
        throw error
      }
    },
  }
}

function expanded(instruction: CopyInstruction, { stage, args, escape }: Scope): CopyInstruction {
  const variables = visibleVariables(stage.config, args)
  const expand = (word: string): string => expandWord(word, variables, escape)
  const optional = (word: string | undefined): string | undefined => (word === undefined ? undefined : expand(word))
  return {
    ...instruction,
    sources: instruction.sources.map(expand),
    destination: expand(instruction.destination),
    from: optional(instruction.from),
    chown: optional(instruction.chown),
    chmod: optional(instruction.chmod),
    heredocs: instruction.heredocs.map(document =>
      document.expand ? { ...document, content: expandDocument(document.content, variables, escape) } : document,
    ),
  }
}

function historyOf({ kind, chown, chmod, parents, sources, heredocs, destination }: CopyInstruction): string {
  return [
    kind.toUpperCase(),
    ...(parents ? ['--parents'] : []),
    ...(chown === undefined ? [] : [`--chown=${chown}`]),
    ...(chmod === undefined ? [] : [`--chmod=${chmod}`]),
    ...sources,
    ...heredocs.map(({ name }) => `<<${name}`),
    destination,
  ].join(' ')
}
