// Sites, and their backends and routes, as the configuration has them: ":8080" for "wildcard_-8080".
let labels = new Map();
let sites = new Map(); // the names of sites, by the names of their traffic
export let labelsRevision = "";

export function setLabels(doc) {
  [labels, sites, labelsRevision] = [new Map(Object.entries(doc.by_name)), new Map(Object.entries(doc.sites)), doc.revision];
}

// labelled replaces the names in a text. Commands and paths stay as they are.
export const labelled = (words) => words?.replace(/`[^`]*`|\/\S*|\w[\w.-]*/g, (name) => labels.get(name) ?? name);

// siteOf returns the name of the site whose traffic is counted under a name, or else that name.
export const siteOf = (traffic) => sites.get(traffic) ?? traffic;
