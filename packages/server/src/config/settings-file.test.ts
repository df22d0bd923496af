import { throws } from 'node:assert/strict';
import { test } from 'node:test';
import { parseSettings } from './settings-file.ts';

test('users, and the rules of an access file, are refused with advice', () => {
  throws(
    () => parseSettings('plant.toml', '[[users]]\nname = "ada"\n'),
    /plant.toml:1: users cannot be applied; .*import-users/,
  );
  throws(
    () => parseSettings('acl.toml', '[[rules]]\nallow = "publish"\ntopics = "#"\n'),
    /acl.toml:1: rules need a rule set; .*\[\[ruleSets.rules\]\]/,
  );
});
