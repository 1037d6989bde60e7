/** The project that the Dockerfiles beside this file build, and the base images that they name. */
import { execFileSync } from 'node:child_process'
import { chmodSync, copyFileSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

export const DOCKERFILES = 'test/hosts/long/builds/dockerfiles'

/** What the base images are called: one image, with stand-ins for all their programs. */
export const BASE_NAMES: readonly string[] = [
  'alpine:3.21',
  'composer:2',
  'debian:bookworm-slim',
  'eclipse-temurin:21-jre',
  'gcr.io/distroless/static-debian12:nonroot',
  'ghcr.io/astral-sh/uv:latest',
  'golang:1.24',
  'maven:3.9-eclipse-temurin-21',
  'mcr.microsoft.com/dotnet/aspnet:9.0',
  'mcr.microsoft.com/dotnet/sdk:9.0',
  'nginx:1.27-alpine',
  'node:22-alpine',
  'php:8.4-apache',
  'python:3.13-slim',
  'ruby:3.4',
  'rust:1.85',
]

const PROGRAMS: readonly string[] = [
  ...[
    'addgroup',
    'adduser',
    'apk',
    'apt-get',
    'bundle',
    'cargo',
    'composer',
    'docker-php-ext-install',
    'dotnet',
    'go',
    'java',
    'mvn',
    'node',
  ],
  ...['npm', 'pip', 'python', 'yarn'],
]

const FILES: Readonly<Record<string, string>> = {
  '.dockerignore': '**/*.log\nnode_modules\n!keep.log\n*.Dockerfile\n',
  'Cargo.lock': 'version = 3\n',
  'Cargo.toml': '[package]\nname = "server"\n',
  Gemfile: "gem 'rails'\n",
  'Gemfile.lock': 'GEM\n',
  'app/__init__.py': 'def create_app(): pass\n',
  'app/_private.py': 'pass\n',
  'app/main.py': 'print(1)\n',
  'app.csproj': '<Project/>\n',
  'cmd/server/main.go': 'package main\n',
  'composer.json': '{}\n',
  'composer.lock': '{}\n',
  'debug.log': 'ignored\n',
  'docker-entrypoint.sh': '#!/bin/sh\nexec "$@"\n',
  'go.mod': 'module example.com/app\n',
  'go.sum': '',
  'keep.log': 'kept\n',
  'manage.py': 'pass\n',
  mvnw: '#!/bin/sh\nexec mvn "$@"\n',
  'nginx/default.conf': 'server { listen 80; }\n',
  'node_modules/old/index.js': 'ignored\n',
  'package-lock.json': '{"lockfileVersion":3}\n',
  'package.json': '{"name":"app"}\n',
  'pom.xml': '<project/>\n',
  'public/assets/logo.svg': '<svg/>\n',
  'public/index.html': '<h1>hello</h1>\n',
  'pyproject.toml': '[project]\nname = "app"\n',
  'requirements.txt': 'flask\n',
  'src/main.rs': 'fn main() {}\n',
  'src/main/java/App.java': 'class App {}\n',
  'src/server.js': 'console.log(1)\n',
  'storage/logs/.gitkeep': '',
  'uv.lock': 'version = 1\n',
}
const EXECUTABLE: readonly string[] = ['docker-entrypoint.sh', 'mvnw', 'manage.py']
/** The same in all contexts, so that copies can be compared with their times. */
const TIME = '2024-05-06T07:08:09Z'

/** Writes the context into a new folder. */
export function writeProject(folder: string): void {
  for (const [name, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true, mode: 0o755 })
    writeFileSync(join(folder, name), text)
    chmodSync(join(folder, name), EXECUTABLE.includes(name) ? 0o755 : 0o644)
  }
  symlinkSync('index.html', join(folder, 'public/home.html'))
  mkdirSync(join(folder, 'vendor/lib'), { recursive: true })
  writeFileSync(join(folder, 'vendor/run'), '#!/bin/sh\n', { mode: 0o755 })
  writeFileSync(join(folder, 'vendor/lib/data'), 'data\n', { mode: 0o640 })
  const run = (program: string, ...args: readonly string[]): void => {
    execFileSync(program, args, { cwd: folder })
  }
  run('find', '.', '-exec', 'touch', '-h', '-d', TIME, '{}', '+')
  run('tar', '-czf', 'vendor.tar.gz', '--sort=name', '--owner=3', '--group=4', '--numeric-owner', 'vendor')
  rmSync(join(folder, 'vendor'), { recursive: true })
  run('touch', '-d', TIME, 'vendor.tar.gz', '.')
}

/** Writes the file system of the base images as a tar: busybox and the stand-ins. */
export function writeBaseImage(tar: string): void {
  const root = `${tar}.d`
  for (const path of ['bin', 'etc/nginx/conf.d', 'usr/local/bin', 'usr/share/nginx/html', 'tmp', 'root', 'var/www'])
    mkdirSync(join(root, path), { recursive: true, mode: 0o755 })
  copyFileSync('/bin/busybox', join(root, 'bin/busybox'))
  const applets = execFileSync('/bin/busybox', ['--list'], { encoding: 'utf8' }).trim().split('\n')
  for (const applet of applets.filter(name => name !== 'busybox')) symlinkSync('busybox', join(root, 'bin', applet))
  copyFileSync(join(DOCKERFILES, 'stand-in.sh'), join(root, 'usr/local/bin/stand-in'))
  chmodSync(join(root, 'usr/local/bin/stand-in'), 0o755)
  for (const name of PROGRAMS) symlinkSync('stand-in', join(root, 'usr/local/bin', name))
  for (const name of ['uv', 'uvx']) copyFileSync(join(DOCKERFILES, 'stand-in.sh'), join(root, 'bin', name))
  for (const name of ['uv', 'uvx']) chmodSync(join(root, 'bin', name), 0o755)
  chmodSync(join(root, 'tmp'), 0o1777)
  const users = { root: 0, node: 1000, 'www-data': 33 }
  const rows = (row: (name: string, id: number) => string): string =>
    Object.entries(users)
      .map(([name, id]) => `${row(name, id)}\n`)
      .join('')
  writeFileSync(
    join(root, 'etc/passwd'),
    rows((name, id) => `${name}:x:${id}:${id}::/${name}:/bin/sh`),
  )
  writeFileSync(
    join(root, 'etc/group'),
    rows((name, id) => `${name}:x:${id}:`),
  )
  writeFileSync(join(root, 'usr/share/nginx/html/index.html'), 'Welcome to nginx!\n')
  execFileSync('tar', ['-C', root, '--owner=0', '--group=0', '--mtime', TIME, '--sort=name', '-cf', tar, '.'])
  rmSync(root, { recursive: true })
}
