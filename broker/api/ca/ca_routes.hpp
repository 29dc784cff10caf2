// broker/api/ca/ca_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer list_certificates(Call call);
Answer issue_certificate(Call call);
Answer revoke_certificates(Call call);
Answer create_enrollment_token(Call call);
Answer remove_identity(Call call);
Answer list_templates(Call call);
Answer put_template(Call call);
Answer delete_template(Call call);

}  // namespace naru::broker
