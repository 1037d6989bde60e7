import { dirname, resolve } from 'node:path'
import { withEnvFiles } from './environment.ts'
import { extendServices } from './extend-services.ts'
import { file as fileShape, type FileSource, type IncludeSource } from './keys/file-keys.ts'
import { previewEnvFile } from './preview-env.ts'
import { documentsOf, readFile, type FileContext, type LoadScope } from './read-file.ts'

/** Merges files in order, including those from `include` and `extends`. */
export function loadFiles(scope: LoadScope, paths: readonly string[], context: FileContext): FileSource {
  let merged: FileSource = scope.places.withPositions({}, new Map())
  for (const path of paths) {
    const honorsMergeTags = scope.dialect === 'compose' || paths.length > 1
    for (const [index, tree] of documentsOf(scope, path).entries()) {
      // Each merge copies the earlier documents, so their size counts again.
      if (index > 0) scope.budget.spendOn(merged, 'documents', tree.place)
      const read = readFile(scope, tree, context, honorsMergeTags)
      const included = includedIn(scope, read, path, context)
      const extended = extendServices(scope, read, merged, { ...context, path })
      merged = merge(scope, merge(scope, merged, included), extended)
    }
  }
  return merged
}

function merge(scope: LoadScope, earlier: FileSource, later: FileSource): FileSource {
  return fileShape.merge?.(earlier, later, scope.places) ?? later
}

/** Merges the included files, which the including file overrides. */
function includedIn(scope: LoadScope, read: FileSource, path: string, context: FileContext): FileSource {
  let merged: FileSource = scope.places.withPositions({}, new Map())
  if (scope.dialect === 'stack') return merged
  for (const [index, include] of (read.include ?? []).entries()) {
    const keyPath = ['include', index]
    const paths = (include.path ?? []).map(other => resolve(context.folder, other))
    const cyclicInclude = paths.find(other => [...context.trail, resolve(context.folder, path)].includes(other))
    if (cyclicInclude !== undefined)
      scope.faults.add(
        scope.places.find(read, keyPath),
        keyPath,
        `${scope.files.displayPath(cyclicInclude)} includes itself`,
      )
    else if (paths[0] !== undefined)
      merged = merge(scope, merged, loadFiles(scope, paths, includedContext(scope, include, paths[0], path, context)))
  }
  return merged
}

function includedContext(
  scope: LoadScope,
  include: IncludeSource,
  first: string,
  path: string,
  context: FileContext,
): FileContext {
  const folder =
    include.project_directory === undefined ? dirname(first) : resolve(context.folder, include.project_directory)
  const envFileFor = (file: string): string => (scope.previewFile === undefined ? file : previewEnvFile(file))
  const defaultEnvFile = envFileFor(resolve(folder, '.env'))
  const envFiles =
    include.env_file?.map(other => envFileFor(resolve(context.folder, other))) ??
    (scope.files.exists(defaultEnvFile) ? [defaultEnvFile] : [])
  return {
    folder,
    environment: withEnvFiles(context.environment, envFiles, scope),
    trail: [...context.trail, resolve(context.folder, path)],
  }
}
