// The release whose shipped rules this pack is a copy of. Leave the line as it is: `sitectl rules upgrade` merges the
// corrections since that release, and then writes the new one here.
based_on("0.7.0");
