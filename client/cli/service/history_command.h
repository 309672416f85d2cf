// What `cairn service` says about the past of instances.
#ifndef CAIRN_CLIENT_CLI_SERVICE_HISTORY_COMMAND_H_
#define CAIRN_CLIENT_CLI_SERVICE_HISTORY_COMMAND_H_

#include <ostream>
#include <string>

#include "client/cli/service/service_arguments.h"

namespace cairn::client {

void AddServiceHistory(CLI::App& service, Action* action);

// These two explain an empty answer on standard error. They stay quiet if they find nothing, or may not look.
// Names the services that differ from the wanted one only in their namespace or their case.
void NoteNearServices(Session& session, const ServiceArguments& wanted);
// Says when and why the instance was removed. An empty id means the last instance of the service.
void NoteLastEvent(Session& session, const ServiceArguments& service, const std::string& id);

// Continues the lines of PrintInstance().
void PrintInstanceTimes(std::ostream& out, const v1::InspectInstanceResponse& found);
Json InstanceTimesToJson(const v1::InspectInstanceResponse& found);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_SERVICE_HISTORY_COMMAND_H_
