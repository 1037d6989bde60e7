import type { BuildRequest } from '../../../src/api/engine/build-request.ts'
import type { Instruction } from '../../dockerfile/instruction.ts'
import { findNamedContext } from '../named-contexts.ts'
import type { DockerfileStage } from './read-stages.ts'

/** A stage whose name `--build-context` defines is that context: nothing of the stage itself is built. */
export function withNamedContexts(
  stages: readonly DockerfileStage[],
  contexts: BuildRequest['contexts'],
): readonly DockerfileStage[] {
  return stages.map(stage =>
    stage.name === undefined || findNamedContext(contexts, stage.name) === undefined
      ? stage
      : { ...stage, from: { ...stage.from, image: stage.name, platform: undefined }, instructions: [] },
  )
}

/** What makes a base of a folder: its files, and no configuration. */
export function copyOfFolder(name: string, line: number): Instruction {
  return {
    original: `COPY --from=${name} . /`,
    line,
    kind: 'copy',
    sources: ['.'],
    destination: '/',
    heredocs: [],
    from: name,
    chown: undefined,
    chmod: undefined,
    checksum: undefined,
    exclude: [],
    parents: false,
    link: false,
    keepGitDir: undefined,
    unpack: undefined,
  }
}
