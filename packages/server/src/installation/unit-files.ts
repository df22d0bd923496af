/** Reads the service's own units and drop-ins, and finds what they need in order to start. */
import { existsSync, globSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Installation } from './installation.ts';
import { filesIn, matchesIn } from './read-files.ts';

const unitFolder = '/etc/systemd/system';
/** systemd looks here for a credential that has no full path. */
const credentialFolder = '/etc/credstore';

/** The settings whose value a backup cannot hold, with the words that say what that value is. */
const outsideSettings: Readonly<Record<string, string>> = {
  '(?:Load|Set)CredentialEncrypted': 'a new encryption of the credential',
  'Exec(?:Condition|StartPre|StartPost)': 'the program',
  'Requires|Requisite|BindsTo': 'the unit',
  RequiresMountsFor: 'the disk for',
  User: 'the user',
};

export function unitsOf(configFile: string): Installation['units'] {
  if (configFile !== '/etc/godwit/godwit.toml' || !existsSync('/run/systemd/system')) return [];
  const hasSocket = existsSync(join(unitFolder, 'sockets.target.wants/godwit.socket'));
  return hasSocket ? ['godwit.service', 'godwit.socket'] : ['godwit.service'];
}

/** The units and drop-ins, and the files that they name. Some may not exist. */
export function unitFiles(configFile: string): string[] {
  const credentials = valuesOf(configFile, 'LoadCredential').flatMap(value => {
    const path = value.slice(value.indexOf(':') + 1);
    return filesIn(path.startsWith('/') ? path : join(credentialFolder, path));
  });
  return [
    ...ownUnits(configFile),
    ...environmentFiles(configFile),
    ...credentials,
    ...mountedPaths(configFile).filter(isFile),
  ].filter(path => path.startsWith('/'));
}

/** Each `NAME=VALUE` in the units' variables, environment files and command lines. */
export function unitAssignments(configFile: string): [name: string, value: string][] {
  const assignments = [
    ...valuesOf(configFile, 'Environment|ExecStart').flatMap(wordsOf),
    ...environmentFiles(configFile).flatMap(file => matchesIn(file, /^\s*(\w+=.*\S)/gm)),
  ];
  return assignments.flatMap(text => {
    const found = /^(?:--set=)?([\w.-]+)=["']?(.*?)["']?$/.exec(text);
    return found === null ? [] : [[found[1], found[2]]];
  });
}

/** The folders without which systemd does not start the service. */
export function unitFolders(configFile: string): string[] {
  return [...mountedPaths(configFile), ...hiddenPaths(configFile)].filter(path => !isFile(path));
}

/** The paths that systemd hides from the service. Their content is no part of the installation. */
export function hiddenPaths(configFile: string): string[] {
  return pathsOf(configFile, 'InaccessiblePaths');
}

/** Describes each program, unit, disk, user or credential that the units need and no backup can hold. */
export function unitNeeds(configFile: string): string[] {
  const needs = Object.entries(outsideSettings).flatMap(([setting, what]) =>
    valuesOf(configFile, setting)
      // The rest of a value may be secret.
      .flatMap(value => (setting.includes('Requires') ? wordsOf(value) : value.split(/[\s:]/, 1)))
      .filter(name => name !== 'godwit' && !name.startsWith('godwit.'))
      .map(name => `${what} ${name}`),
  );
  const hasOptions = valuesOf(configFile, 'Environment').some(one => one.includes('NODE_OPTIONS'));
  return hasOptions ? [...needs, 'the modules that NODE_OPTIONS names'] : needs;
}

function ownUnits(configFile: string): string[] {
  return unitsOf(configFile)
    .map(unit => join(unitFolder, unit))
    .flatMap(unit => [unit, ...filesIn(`${unit}.d`)]);
}

function environmentFiles(configFile: string): string[] {
  return valuesOf(configFile, 'EnvironmentFile')
    .map(value => value.replace(/^-/, ''))
    .flatMap(path => (/[*?[]/.test(path) ? globSync(path) : path));
}

/** The paths that systemd mounts or enters for the service. */
function mountedPaths(configFile: string): string[] {
  return pathsOf(configFile, '(?:ReadWrite|ReadOnly|Bind|BindReadOnly)Paths|WorkingDirectory');
}

/** The paths of some settings, except the optional ones that begin with `-`. */
function pathsOf(configFile: string, settings: string): string[] {
  return valuesOf(configFile, settings)
    .flatMap(wordsOf)
    .flatMap(word => /^\+?(\/[^:]*)/.exec(word)?.[1] ?? []);
}

/** @param setting a pattern for the names of the settings */
function valuesOf(configFile: string, setting: string): string[] {
  const line = new RegExp(`^[ \\t]*(?:${setting})[ \\t]*=[ \\t]*((?:.*\\\\\\r?\\n)*.*\\S)`, 'gm');
  return ownUnits(configFile)
    .flatMap(unit => matchesIn(unit, line))
    .map(value => value.replace(/\\\r?\n/g, ' ').replaceAll('%%', '%'));
}

function wordsOf(value: string): string[] {
  return Array.from(value.matchAll(/"([^"]*)"|\S+/g), ([word, inner = word]) => inner);
}

function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}
